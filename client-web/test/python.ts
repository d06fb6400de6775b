/** The Python of `scripts/python-tools`, which has pytest, Flask and PyJWT, but not the package of this repository. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { root } from "./readmes.js";

let tools: string | undefined;

/** The path of its program. The first call may install it. */
export const python = (): string =>
  join((tools ??= execFileSync(join(root, "scripts/python-tools"), { encoding: "utf8" }).trim()), "bin/python");

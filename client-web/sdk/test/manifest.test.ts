/** npm installs from a git URL with the manifest at the top of the repository. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

test("the manifest for git URLs describes the same package", () => {
  const read = (path: string) => JSON.parse(readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8")) as Record<string, unknown>;
  const facts = ({ name, version, license, engines, peerDependencies, peerDependenciesMeta, exports }: Record<string, unknown>) => ({
    name,
    version,
    license,
    engines,
    peerDependencies,
    peerDependenciesMeta,
    exports: JSON.stringify(exports).replaceAll("client-web/sdk/", ""),
  });
  expect(facts(read("package.json"))).toEqual(facts(read("client-web/sdk/package.json")));
});

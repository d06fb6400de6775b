/** The fields of a body that mark a call, a poll and user groups. Functions without side effects. */
import type { Body } from "@rookery/sdk";
import { conventionsFor } from "../../../../sdk/src/protocol/bodies.js";

export { conventionsFor };

/** Those of a message as it is now. The edits of other clients need not repeat them. */
export const conventionsOf = ({ text, sent, body }: { text: string; sent: Body | undefined; body: Body }): Body =>
  conventionsFor(text, { ...sent, ...body });

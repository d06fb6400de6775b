/** `make demo`: runs a server with a sample team in a temporary folder, until it is interrupted. */
import { Server, WITHOUT_LIMITS } from "../test/server.js";
import { startUntilInterrupted } from "./interrupt.js";
import { createTeam, DEMO_PASSWORD, SERVER_NAME } from "./team.js";

// The team writes faster than people do.
const server = new Server(WITHOUT_LIMITS);

await startUntilInterrupted(
  async () => {
    await server.start();
    await createTeam(server.url, await server.setupToken());
  },
  () => server.stop(),
);

console.log(`
${SERVER_NAME}, a fictional team, is at ${server.url}/

  Sign in as the administrator:  mara
  or as a member:                tomas
  The password of both is:       ${DEMO_PASSWORD}

Ctrl-C stops the server and deletes its data, which is in ${server.folder}.`);
await new Promise(() => {});

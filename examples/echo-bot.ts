/** A bot that echoes each message of a room exactly once: kill it at any moment, or run several copies. */
import { Rookery } from "@rookery/sdk";
import { answerMessages } from "@rookery/sdk/bot";

const [server, room, token] = [process.argv[2], process.argv[3], process.env["ROOKERY_TOKEN"]];
if (!server || !room || !token) throw new Error("usage: ROOKERY_TOKEN=rkb_… echo-bot SERVER ROOM");

console.log(`echoing in ${room}; Ctrl C stops`);
await answerMessages(new Rookery({ server, token }), room, ({ text, key }) => {
  console.log(`handling ${key}`); // may happen twice: give the key to a ticket system as its idempotency key
  return `Process ${process.pid} heard: ${text}`;
});

/** `make example-NAME`: runs a product of `examples/` until it is interrupted. */
import { Example, EXAMPLES, type ExampleName } from "./example.js";
import { startUntilInterrupted } from "./interrupt.js";
import { DEMO_PASSWORD } from "./team.js";

const name = process.argv.at(-1) as ExampleName;
if (!Object.hasOwn(EXAMPLES, name)) throw new Error(`name an example: ${Object.keys(EXAMPLES).join(" or ")}`);

const example = new Example(name, (text) => process.stdout.write(text));
await startUntilInterrupted(
  () => example.start(),
  () => example.stop(),
);

const staff = Object.keys(EXAMPLES[name].staff);
if (staff.length) console.log(`The staff work at ${example.server.page}/ as ${staff.join(" and ")}, with the password "${DEMO_PASSWORD}".`);
console.log(`\nCtrl-C stops the example and deletes its data, which is in ${example.server.folder}.`);
await new Promise(() => {});

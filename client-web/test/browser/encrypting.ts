/** What people do about encryption in the application, step by step. Each step begins and ends in the room, without a dialog. */
import type { Locator } from "playwright-core";
import { PASSWORD } from "../users.js";
import type { Person } from "./person.js";

export const ENCRYPT = "Encrypt end to end (beta)";

export const dialog = ({ page }: Person, name: string | RegExp): Locator => page.getByRole("dialog", { name });
export const press = (within: Pick<Locator, "getByRole">, name: string | RegExp): Promise<void> =>
  within.getByRole("button", { name, exact: true }).first().click();

async function finish(open: Locator, button: string): Promise<void> {
  await press(open, button);
  await open.waitFor({ state: "detached" });
}

/** Signs in to an account that exists. */
export async function signIn(person: Person): Promise<void> {
  const { page } = person;
  await page.goto(person.url);
  await press(page, "Sign in");
  await page.locator("form input").first().fill(person.name);
  await page.getByLabel("Password", { exact: true }).fill(PASSWORD);
  await press(page.locator("form"), "Sign in");
  await person.ready();
}

/** `joins`: accepts the invitation. */
export async function openRoom({ page }: Person, room: string, joins = false): Promise<void> {
  await page.evaluate((room) => (location.hash = `#/room/${room}`), room);
  if (joins) await press(page, "Join");
}

/** Creates a room, and returns its id when the dialog asks whether to encrypt it: `switchOn` follows. */
export async function createRoomToEncrypt(person: Person, name: string): Promise<string> {
  await press(person.page, "Create a room");
  const form = dialog(person, "Create a room");
  await form.getByLabel("Name").fill(name);
  await form.getByLabel(ENCRYPT).check();
  await press(form, "Create");
  await dialog(person, ENCRYPT).waitFor();
  return new URL(person.page.url()).hash.split("/").at(-1)!;
}

/** The first time, `saveCode` follows. */
export const switchOn = (person: Person): Promise<void> => finish(dialog(person, ENCRYPT), "Switch on for good");

/** Returns the recovery code. */
export async function saveCode(person: Person): Promise<string> {
  const shown = dialog(person, "Your recovery code");
  const code = await shown.locator("code").innerText();
  await finish(shown, "I have saved it");
  return code;
}

/** Makes the first keys of somebody who was invited. Returns the recovery code. */
export async function setUp(person: Person): Promise<string> {
  await press(person.page, "Set up encryption");
  return saveCode(person);
}

export async function invite(person: Person, name: string): Promise<void> {
  await press(person.page, "Invite people");
  const form = dialog(person, /^Invite/);
  await form.getByRole("searchbox").fill(name);
  await press(form, new RegExp(`^Invite ${name}`));
  await form.getByRole("status").filter({ hasText: name }).waitFor();
  await finish(form, "Close");
}

/** On a new device. `confirm` acts on the old one, and calls `digits` after it has begun. */
export async function unlockWithDevice(person: Person, confirm: (digits: () => Promise<string>) => Promise<void>): Promise<void> {
  await press(person.page, "Unlock this device");
  const form = dialog(person, "Unlock this device");
  await press(form, "Ask my other device");
  await form.getByText("Open Rookery on your other device").waitFor();
  await confirm(() => form.locator("code").innerText());
  await finish(form, "Yes, it has accepted them");
}

/** On the old device, after the new one has asked. */
export async function confirmDevice(person: Person, digits: () => Promise<string>): Promise<void> {
  const { page } = person;
  await press(page, "Confirm device");
  const form = dialog(person, "New device");
  await form.getByLabel("Six digits").fill(await digits());
  await press(form, "Confirm device");
  await finish(form, "Done");
}

export async function unlockWithCode(person: Person, code: string): Promise<void> {
  await press(person.page, "Unlock this device");
  const form = dialog(person, "Unlock this device");
  await form.getByLabel("Recovery code").fill(code);
  await finish(form, "Use recovery code");
}

/** On a new device, without another one or the code. Returns the new recovery code. */
export async function makeNewKeys(person: Person): Promise<string> {
  for (const button of ["Unlock this device", "I have neither", "Get a new code"]) await press(person.page, button);
  return saveCode(person);
}

/** Lets in the first person who waits. */
export async function letIn(person: Person): Promise<void> {
  await press(person.page, "Let in");
  await finish(dialog(person, /^Let .* in\?/), "Let in");
}

/** Says that the safety number with somebody matches, and returns it. `sharesHistory`: then gives them the earlier messages. */
export async function compareNumbers(person: Person, name: string, sharesHistory = false): Promise<string> {
  await press(person.page, "Encrypted");
  const [people, form] = [dialog(person, "Encryption (beta)"), dialog(person, "Safety number")];
  await press(people, `Safety number with ${name}`);
  const number = (await form.locator("code").innerText()).match(/\d+/g)!.join(" ");
  await finish(form, "The numbers match");
  if (sharesHistory) await press(people, "Share earlier messages");
  await finish(people, "Close");
  return number;
}

export async function signOutLostDevice(person: Person, code: string, rooms: number): Promise<void> {
  await person.openSettings("Account");
  const [profile, form] = [person.page.getByRole("dialog").first(), dialog(person, "Sign out an unlocked device")];
  await press(profile.getByRole("listitem"), /^Sign out/);
  await form.getByLabel("Recovery code").fill(code);
  await press(form, "Sign out");
  await form.getByText(`Signed out in ${rooms} of ${rooms} room`).waitFor();
  await finish(form, "Done");
  await finish(profile, "Close");
}

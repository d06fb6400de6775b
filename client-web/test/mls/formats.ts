/** Rookery's own formats of encryption once more, on Node's cryptography: they share no code with the library that they test. */
import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createPrivateKey,
  createPublicKey,
  hkdfSync,
  randomBytes,
  sign,
  verify,
} from "node:crypto";
import { getCiphersuiteFromName, getCiphersuiteImpl } from "ts-mls";

export const SUITE = "MLS_128_DHKEMX25519_CHACHA20POLY1305_SHA256_Ed25519";
export const suite = await getCiphersuiteImpl(getCiphersuiteFromName(SUITE));

export const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString("base64");
export const binary = (text: string) => new Uint8Array(Buffer.from(text, "base64"));

/** In postcard, numbers are varints, and texts have their length in front. Bytes and lists are written as they are. */
type Field = number | string | Uint8Array | Field[];
export function encode(field: Field): Uint8Array {
  if (typeof field === "number")
    return field < 128 ? Uint8Array.of(field) : encode([Uint8Array.of(128 + (field % 128)), Math.floor(field / 128)]);
  if (typeof field === "string") return encode(sized(Buffer.from(field)));
  return Array.isArray(field) ? new Uint8Array(Buffer.concat(field.map(encode))) : field;
}
export const sized = (items: Uint8Array | Field[]): Field => [items.length, items];
const blobs = (...texts: string[]) => texts.map((text) => sized(binary(text)));

class Reader {
  at = 0;
  constructor(readonly all: Uint8Array) {}
  number(): number {
    const byte = this.all[this.at++]!;
    return byte < 128 ? byte : byte - 128 + 128 * this.number();
  }
  bytes = (length = this.number()) => this.all.slice(this.at, (this.at += length));
  text = () => Buffer.from(this.bytes()).toString();
  blob = () => base64(this.bytes());
}

const labelled = (label: string, value: Field = []) => encode(["rookery 1", label, value]);
const hash = (label: string, value: Field) => createHash("sha256").update(labelled(label, value)).digest();
const digits = (label: string, value: Field, count: number) =>
  String(hash(label, value).readBigUInt64BE()).padStart(count, "0").slice(-count);

export class Secret {
  constructor(readonly bytes: Uint8Array = randomBytes(32)) {}

  static ofCode(code: string, user: string) {
    const letters = [...code.replaceAll("-", "")].slice(0, 24).map((letter) => "0123456789ABCDEFGHJKMNPQRSTVWXYZ".indexOf(letter));
    return new Secret(hash("recovery code", [user, letters]));
  }

  derive = (label: string, value?: Field) => new Uint8Array(hkdfSync("sha256", this.bytes, "", labelled(label, value), 32));
  signingKey = () => base64(createPublicKey(this.#signer()).export({ format: "der", type: "spki" }).subarray(-32));
  sign = (label: string, value: Field) => base64(sign(null, labelled(label, value), this.#signer()));
  encryptionKey = async () => base64(await suite.hpke.exportPublicKey((await this.#hpke()).publicKey));
  decrypt = async (label: string, sealed: Uint8Array) =>
    suite.hpke.open((await this.#hpke()).privateKey, sealed.slice(0, 32), sealed.slice(32), labelled(label));

  seal(label: string, plain: Uint8Array) {
    const nonce = randomBytes(12);
    const cipher = createCipheriv("chacha20-poly1305", this.derive(label), nonce, { authTagLength: 16 });
    return encode([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  }

  open(label: string, sealed: Uint8Array) {
    const cipher = createDecipheriv("chacha20-poly1305", this.derive(label), sealed.subarray(0, 12), { authTagLength: 16 });
    return encode([cipher.setAuthTag(sealed.subarray(-16)).update(sealed.subarray(12, -16)), cipher.final()]);
  }

  #hpke = () => suite.hpke.deriveKeyPair(this.derive("encryption key"));
  #signer() {
    const key = Buffer.concat([Buffer.from("302e020100300506032b657004220420", "hex"), this.derive("signing key")]);
    return createPrivateKey({ key, format: "der", type: "pkcs8" });
  }
}

async function encryptTo(key: string, label: string, plain: Uint8Array) {
  const { enc, ct } = await suite.hpke.seal(await suite.hpke.importPublicKey(binary(key)), plain, labelled(label));
  return base64(encode([enc, ct]));
}

export type Identity = Awaited<ReturnType<typeof newIdentity>>;
type DeviceKeys = { device: string; signing: string; encryption: string };
export type Certificate = ReturnType<typeof newCertificate>;
const identityFields = (one: Identity): Field => [
  one.user,
  blobs(one.root, one.recovery),
  one.generation,
  blobs(one.signing, one.signature),
];
const keysFields = (keys: DeviceKeys): Field => [keys.device, blobs(keys.signing, keys.encryption)];
export const certificateFields = (one: Certificate): Field => [identityFields(one.identity), keysFields(one.keys), blobs(one.signature)];

export async function newIdentity(user: string, code: Secret, person: Secret) {
  const [recovery, signing] = [await code.encryptionKey(), person.signingKey()];
  return {
    user,
    root: code.signingKey(),
    recovery,
    generation: 1,
    signing,
    signature: code.sign("identity", [user, blobs(recovery), 1, blobs(signing)]),
  };
}

export function newCertificate(identity: Identity, person: Secret, keys: DeviceKeys) {
  return { identity, keys, signature: person.sign("device", [identityFields(identity), keysFields(keys)]) };
}

export async function newKeyBox(device: Certificate, person: Secret) {
  const [key, { identity }] = [new Secret(), device];
  const recipients = await Promise.all(
    [identity.recovery, device.keys.encryption].map((reader) => encryptTo(reader, "key box", encode([key.bytes]))),
  );
  const sealed = base64(key.seal("key box", encode([person.bytes, sized([new Secret().bytes]), sized([]), 0])));
  const signed = [identityFields(identity), 1, sized([certificateFields(device)]), sized(blobs(...recipients)), blobs(sealed)];
  return { identity, version: 1, devices: [device], recipients, sealed, signature: person.sign("key box", signed) };
}

export function safetyNumber(...people: Identity[]) {
  const half = ({ user, root }: Identity) =>
    [0, 1, 2, 3, 4, 5].map((part) => digits("safety number", [user, blobs(root), part], 5)).join(" ");
  return people.map(half).sort().join(" ");
}

export function approvalDigits({ identity, keys }: Certificate, nonce: string, challenge: string) {
  return digits("approval digits", [identityFields(identity), keysFields(keys), blobs(nonce, challenge)], 6);
}

/** The roster of a room's first epoch, with all history for everybody. */
export function firstRoster(people: Identity[]) {
  const first = [1, 1];
  return encode([1, first, sized(people.map((one) => [one.user, 0, blobs(one.root), one.generation, first, first, first])), sized([])]);
}

/** Of the room's first group. */
export class RoomKey {
  constructor(
    readonly room: string,
    readonly epoch: number,
    readonly secret: Secret,
  ) {}

  id = () => base64(hash("room key id", [this.room, this.#fields()]).subarray(0, 16));
  sealLast = (last: RoomKey) => base64(this.secret.seal("last key", encode(last.#fields())));
  openLast = (sealed: string) =>
    new RoomKey(this.room, this.epoch - 1, new Secret(this.secret.open("last key", binary(sealed)).slice(-32)));

  seal(text: string, author: Certificate, device: Secret) {
    const content = [certificateFields(author), randomBytes(16), "message", 0, 0, 0, JSON.stringify({ text })];
    const salt = randomBytes(16);
    const key = new Secret(this.secret.derive("message key", [author.identity.user, salt]));
    const ciphertext = key.seal("message", encode([content, blobs(device.sign("message", [blobs(this.id()), content]))]));
    return { sealed: base64(encode([1, salt, hash("message key", key.bytes), sized(ciphertext)])), commit: this.epoch, key: this.id() };
  }

  open(sealed: string, from: string): string {
    const envelope = new Reader(binary(sealed).slice(1));
    const key = new Secret(this.secret.derive("message key", [from, envelope.bytes(16)]));
    if (!hash("message key", key.bytes).equals(envelope.bytes(32))) throw new Error("another key");
    const read = new Reader(key.open("message", envelope.bytes()));
    const content = {
      identity: [read.text(), read.blob(), read.blob(), read.number(), read.blob(), read.blob()],
      keys: { device: read.text(), signing: read.bytes(), encryption: read.blob() },
      signature: read.blob(),
      id: read.bytes(16),
      kind: read.text(),
      target: read.number() && read.number(),
      targetId: read.number() && read.bytes(32),
      after: read.number() && [read.number(), read.bytes(32)],
      body: read.text(),
    };
    const author = createPublicKey({
      format: "jwk",
      key: { kty: "OKP", crv: "Ed25519", x: Buffer.from(content.keys.signing).toString("base64url") },
    });
    if (!verify(null, labelled("message", [blobs(this.id()), read.all.slice(0, read.at)]), author, read.bytes()))
      throw new Error("wrong signature");
    return JSON.parse(content.body).text;
  }

  #fields = (): Field => [1, this.epoch, this.secret.bytes];
}

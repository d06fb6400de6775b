/** A device on ts-mls, a second implementation of MLS. It trusts everybody, and knows only a room's first group. */
import * as mls from "ts-mls";
import { createGroupInfo } from "ts-mls/createCommit.js";
import { decodeKeyPackage, encodeKeyPackage } from "ts-mls/keyPackage.js";
import { decodeRatchetTree, encodeRatchetTree } from "ts-mls/ratchetTree.js";
import {
  base64,
  binary,
  certificateFields,
  encode,
  firstRoster,
  newCertificate,
  newIdentity,
  newKeyBox,
  RoomKey,
  Secret,
  sized,
  suite,
  SUITE,
  type Certificate,
} from "./formats.js";

export interface SignIn {
  user: string;
  device: string;
  call(method: string, path: string, body?: unknown): Promise<any>;
}

const ROSTER = 0xf7b1;
const version = "mls10";
const parse = (text: string): any => mls.decodeMlsMessage(binary(text), 0)![0];
const print = (message: mls.MLSMessage) => base64(mls.encodeMlsMessage(message));

export class Peer {
  #state: mls.ClientState | undefined;
  #package: Awaited<ReturnType<typeof mls.generateKeyPackageWithKey>> | undefined;
  readonly #keys = new Map<number, RoomKey>();

  private constructor(
    readonly signIn: SignIn,
    readonly room: string,
    readonly certificate: Certificate,
    readonly secret: Secret,
  ) {}

  static async create(signIn: SignIn, room: string, code = new Secret()) {
    const [person, secret] = [new Secret(), new Secret()];
    const keys = { device: signIn.device, signing: secret.signingKey(), encryption: await secret.encryptionKey() };
    const certificate = newCertificate(await newIdentity(signIn.user, code, person), person, keys);
    await signIn.call("PUT", "/v1/me/keys", { key_box: await newKeyBox(certificate, person) });
    return new Peer(signIn, room, certificate, secret);
  }

  async publishPackage() {
    const [bytes, expires_at] = [encodeKeyPackage((await this.#newPackage()).publicPackage), Date.now() + 3_600_000];
    const signature = this.secret.sign("key package", [expires_at, sized(bytes)]);
    await this.signIn.call("POST", "/v1/me/keys/packages", {
      packages: [{ certificate: this.certificate, expires_at, key_package: base64(bytes), signature }],
    });
  }

  /** Switches encryption on, with somebody who has one device. */
  async start(other: string) {
    const [theirs] = (await this.#call("POST", "group/packages", { users: [other] })).packages;
    const extensions: mls.Extension[] = [
      { extensionType: "required_capabilities", extensionData: Uint8Array.of(2, ROSTER >> 8, ROSTER & 255, 0, 0) },
      { extensionType: ROSTER, extensionData: firstRoster([this.certificate.identity, theirs.certificate.identity]) },
    ];
    const own = await this.#newPackage();
    const state = await mls.createGroup(encode([this.room, 1]), own.publicPackage, own.privatePackage, extensions, suite);
    const add: mls.Proposal = { proposalType: "add", add: { keyPackage: decodeKeyPackage(binary(theirs.key_package), 0)![0] } };
    const { newState, welcome } = await mls.createCommit(
      { state, cipherSuite: suite },
      { ratchetTreeExtension: true, extraProposals: [add] },
    );
    await this.#submit(newState, {
      tree: base64(encodeRatchetTree(newState.ratchetTree)),
      welcome: print({ version, wireformat: "mls_welcome", welcome: welcome! }),
    });
  }

  async join() {
    const info = await this.#call("GET", "group/info");
    const { groupInfo } = parse(info.group_info);
    // ts-mls 1.6 wants the key for joining without the length that RFC 9420 puts in front. Later uses check the signature.
    const { extensionData } = groupInfo.extensions[0];
    let uses = 0;
    Object.defineProperty(groupInfo.extensions[0], "extensionData", { get: () => extensionData.slice(uses++ ? 0 : 1) });
    const [own, tree] = [await this.#newPackage(), decodeRatchetTree(binary(info.tree), 0)![0]];
    const { newState, publicMessage } = await mls.joinGroupExternal(groupInfo, own.publicPackage, own.privatePackage, false, suite, tree);
    await this.#submit(newState, { message: print({ version, wireformat: "mls_public_message", publicMessage }) });
  }

  /** Renews its keys, and removes the devices at these leaves. */
  async commit(...leaves: number[]) {
    const extraProposals = leaves.map((removed): mls.Proposal => ({ proposalType: "remove", remove: { removed } }));
    const { newState, commit } = await mls.createCommit(
      { state: this.#state!, cipherSuite: suite },
      { wireAsPublicMessage: true, extraProposals },
    );
    await this.#submit(newState, { message: print(commit) });
  }

  /** Takes a commit from anywhere. */
  async follow(message: string) {
    await this.#enter((await mls.processMessage(parse(message), this.#state!, mls.emptyPskIndex, mls.acceptAll, suite)).newState);
  }

  async catchUp() {
    const { head, commits: summaries } = await this.#call("GET", "group?from=1");
    for (let from = this.epoch + 1; from <= head;) {
      for (const { message, welcome, number } of (await this.#call("GET", `group/commits?from=${from}`)).commits) {
        if (this.#state) await this.follow(message);
        else if (welcome)
          await this.#enter(
            await mls.joinGroup(
              parse(welcome).welcome,
              this.#package!.publicPackage,
              this.#package!.privatePackage,
              mls.emptyPskIndex,
              suite,
            ),
          );
        from = number + 1;
      }
    }
    for (const { number, last_key } of summaries.reverse()) {
      const last = last_key && this.#keys.get(number)?.openLast(last_key);
      if (last) this.#keys.set(last.epoch, last);
    }
  }

  async say(text: string) {
    await this.catchUp();
    await this.#call("POST", "entries", { kind: "message", body: this.key.seal(text, this.certificate, this.secret) });
  }

  /** The texts, newest first. */
  async read(): Promise<(string | undefined)[]> {
    await this.catchUp();
    const { entries } = await this.#call("GET", "entries?limit=200");
    return entries
      .filter(({ kind }: any) => kind === "message")
      .reverse()
      .map(({ body, from }: any) => this.#keys.get(body.commit)?.open(body.sealed, from));
  }

  get key() {
    return this.#keys.get(this.epoch)!;
  }

  get epoch() {
    return Number(this.#state?.groupContext.epoch ?? 0);
  }

  #call = (method: string, path: string, body?: unknown) => this.signIn.call(method, `/v1/rooms/${this.room}/${path}`, body);

  async #newPackage() {
    const credential = { credentialType: "basic", identity: encode(certificateFields(this.certificate)) } as const;
    const capabilities: mls.Capabilities = {
      versions: [version],
      ciphersuites: [SUITE],
      extensions: [ROSTER],
      proposals: [],
      credentials: ["basic"],
    };
    const pair = { signKey: this.secret.derive("signing key"), publicKey: binary(this.secret.signingKey()) };
    return (this.#package = await mls.generateKeyPackageWithKey(credential, capabilities, mls.defaultLifetime, [], pair, suite));
  }

  async #keyOf({ keySchedule, groupContext }: mls.ClientState) {
    const secret = await mls.mlsExporter(keySchedule.exporterSecret, "rookery room key", new Uint8Array(), 32, suite);
    return new RoomKey(this.room, Number(groupContext.epoch), new Secret(secret));
  }

  async #enter(state: mls.ClientState) {
    this.#state = state;
    this.#keys.set(this.epoch, await this.#keyOf(state));
  }

  async #submit(next: mls.ClientState, parts: object) {
    const joining = await suite.hpke.exportPublicKey((await suite.hpke.deriveKeyPair(next.keySchedule.externalSecret)).publicKey);
    const extension: mls.Extension = { extensionType: "external_pub", extensionData: encode(sized(joining)) };
    const groupInfo = await createGroupInfo(next.groupContext, next.confirmationTag, next, [extension], suite);
    const [key, last] = [await this.#keyOf(next), this.#keys.get(this.epoch)];
    const group_info = print({ version, wireformat: "mls_group_info", groupInfo });
    await this.#call("POST", "group/commits", {
      number: key.epoch,
      key: key.id(),
      last_key: last && key.sealLast(last),
      group_info,
      shared_keys: [],
      wanted: [],
      ...parts,
    });
    await this.#enter(next);
  }
}

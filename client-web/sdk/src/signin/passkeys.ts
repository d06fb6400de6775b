/**
 * Converts between the server's JSON and the browser's WebAuthn calls, which need buffers. The browsers' own converters, such as
 * `PublicKeyCredential.parseRequestOptionsFromJSON`, are missing from Safari before version 18.4.
 */

/** What a passkey has returned, as JSON. Only the server reads it. */
export type PasskeyResponse = Record<string, unknown>;
/** The server asks for no extension with binary input. */
type Json<Options> = Omit<Options, "extensions">;

const decode = (text: string) =>
  Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (character) => character.charCodeAt(0));
const encode = (bytes: ArrayBuffer) =>
  btoa(String.fromCharCode(...new Uint8Array(bytes)))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
const withBinaryId = <T extends { id: string }>(owner: T) => ({ ...owner, id: decode(owner.id) });

function toJson(credential: PublicKeyCredential, response: object): PasskeyResponse {
  const {
    id,
    rawId,
    type,
    response: { clientDataJSON },
  } = credential;
  return {
    id,
    rawId: encode(rawId),
    type,
    response: { clientDataJSON: encode(clientDataJSON), ...response },
    clientExtensionResults: credential.getClientExtensionResults(),
  };
}

/** Lets the user choose a passkey, which signs the challenge in `options`. Returns an `AuthenticationResponseJSON`. */
export async function signWithPasskey(options: unknown): Promise<PasskeyResponse> {
  const json = options as Json<PublicKeyCredentialRequestOptionsJSON>;
  const publicKey = { ...json, challenge: decode(json.challenge), allowCredentials: (json.allowCredentials ?? []).map(withBinaryId) };
  const credential = (await navigator.credentials.get({
    publicKey: publicKey as PublicKeyCredentialRequestOptions,
  })) as PublicKeyCredential;
  const { authenticatorData, signature, userHandle } = credential.response as AuthenticatorAssertionResponse;
  return toJson(credential, {
    authenticatorData: encode(authenticatorData),
    signature: encode(signature),
    userHandle: userHandle && encode(userHandle),
  });
}

/** Lets the user create a passkey. Returns a `RegistrationResponseJSON`. */
export async function createPasskey(options: unknown): Promise<PasskeyResponse> {
  const json = options as Json<PublicKeyCredentialCreationOptionsJSON>;
  const publicKey = {
    ...json,
    challenge: decode(json.challenge),
    user: withBinaryId(json.user),
    excludeCredentials: (json.excludeCredentials ?? []).map(withBinaryId),
  };
  const credential = (await navigator.credentials.create({
    publicKey: publicKey as PublicKeyCredentialCreationOptions,
  })) as PublicKeyCredential;
  const response = credential.response as AuthenticatorAttestationResponse;
  return toJson(credential, { attestationObject: encode(response.attestationObject), transports: response.getTransports() });
}

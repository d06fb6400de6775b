/** Fetches a token from the element's `token-url`. Returns null if the product says that nobody is signed in. */
export async function fetchToken(url: string): Promise<string | null> {
  // A cached response could be the token of the previous user.
  const response = await fetch(url, { cache: "no-store" });
  if (response.status === 401 || response.status === 403) return null;
  if (!response.ok) throw new Error(`${url} has responded with the status ${response.status}`);
  const text = (await response.text()).trim();
  if (!/^[{"]/.test(text)) return text;
  const json = JSON.parse(text) as string | { token: string | null };
  return typeof json === "string" ? json : json.token;
}

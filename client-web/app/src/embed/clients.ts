/**
 * Loads the client for an element. The application keeps its state in modules, so each element needs its own copy of them, as each tab
 * has. Browsers evaluate a module once for each URL, and never unload it, so copies that no element uses are used again.
 */
import type { Client } from "./contract.js";

const idle = new Map<string, Client[]>();
let copies = 0;

/** `query` names the server and the element's tag, which a copy can't change. */
export async function takeClient(query: string): Promise<Client> {
  const url = new URL(/* @vite-ignore */ "client.js", import.meta.url);
  return idle.get(query)?.pop() ?? import(/* @vite-ignore */ `${url}?${query}&copy=${++copies}`);
}

export function returnClient(query: string, client: Client): void {
  idle.set(query, [...(idle.get(query) ?? []), client]);
}

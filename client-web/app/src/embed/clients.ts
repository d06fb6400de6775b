/**
 * Loads the client for an element. The application keeps its state in modules, so each element needs its own copy of them, as each tab
 * has. Browsers evaluate a module once for each URL, and never unload it, so copies that no element uses are used again.
 */
import type { Client } from "./contract.js";

const idle = new Map<string, Client[]>();
let copies = 0;

export async function takeClient(server: string): Promise<Client> {
  const url = new URL(/* @vite-ignore */ "client.js", import.meta.url);
  return idle.get(server)?.pop() ?? import(/* @vite-ignore */ `${url}?${new URLSearchParams({ server, copy: String(++copies) })}`);
}

export function returnClient(server: string, client: Client): void {
  idle.set(server, [...(idle.get(server) ?? []), client]);
}

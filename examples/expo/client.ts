/** The app's one client, with the native modules that it needs. */
import { NativeRookery } from "@rookery/sdk/native";
import { getRandomValues } from "expo-crypto";
import { addNetworkStateListener } from "expo-network";
import { AppState } from "react-native";
import { storage } from "./storage";

const SERVER: string = process.env.EXPO_PUBLIC_ROOKERY_URL ?? "http://127.0.0.1:8080";
const BACKEND: string = process.env.EXPO_PUBLIC_BACKEND_URL ?? "http://127.0.0.1:3000";

/** Null means that nobody is signed in. After an error, the client keeps its user and asks again. */
async function token(): Promise<string | null> {
  const response = await fetch(`${BACKEND}/chat-token`, { method: "POST" });
  if (response.status === 401) return null;
  if (!response.ok) throw new Error(`the backend has responded with ${response.status}`);
  return response.text();
}

export const rookery: NativeRookery = new NativeRookery({
  server: SERVER,
  token,
  storage,
  appState: AppState,
  onNetwork: addNetworkStateListener,
  getRandomValues,
  hideBlocked: true,
});

// Without a network, each attempt to get a token is a fault.
rookery.on("fault", ({ what, detail }) => console.log(what, detail));

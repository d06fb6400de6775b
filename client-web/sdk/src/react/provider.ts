/** Gives the hooks a client. */
import {
  createContext,
  createElement,
  useContext,
  useEffect,
  useInsertionEffect,
  useMemo,
  useRef,
  useState,
  type ReactElement,
  type ReactNode,
} from "react";
import { blocksOf } from "../blocks/index.js";
import type { ConnectionState } from "../connection/connection.js";
import type { Platform } from "../runtime/platform.js";
import type { Refusal } from "../protocol/refusal.js";
import { Rookery } from "../rookery.js";
import type { TokenSource } from "../auth/tokens.js";
import { useSnapshot } from "./snapshot.js";

interface OwnClientProps {
  /** Default: the origin of the page. */
  server?: string;
  /** May be a new function in every render. */
  token: TokenSource;
  /** Read once for each `server`. */
  platform?: Partial<Platform>;
  /** Loads the blocked users before the rooms. Without it, they are hidden from a moment after connecting. Read once for each `server`. */
  hideBlocked?: boolean;
  children?: ReactNode;
}

/** With `token`, the provider creates, starts and closes a client. With `rookery`, the application does that. */
export type RookeryProviderProps = OwnClientProps | { rookery: Rookery; children?: ReactNode };

interface Provided {
  rookery: Rookery;
  /** Why `start` has failed. */
  error?: Refusal | undefined;
}

const Context = createContext<Provided | null>(null);

export function RookeryProvider(props: RookeryProviderProps): ReactElement {
  return "rookery" in props ? createElement(Provide, props, props.children) : createElement(OwnClient, props, props.children);
}

function Provide({ rookery, error, children }: Provided & { children?: ReactNode }): ReactElement {
  return createElement(Context.Provider, { value: useMemo((): Provided | null => ({ rookery, error }), [rookery, error]) }, children);
}

function OwnClient({ server = "", token, platform = {}, hideBlocked, children }: OwnClientProps): ReactElement {
  const latest = useRef(token);
  // Before the effects of children, which may call `checkUser`.
  useInsertionEffect(() => void (latest.current = token));
  // Such a client holds nothing before `start`, so React may discard it.
  const rookery = useMemo(() => {
    const client = new Rookery({ server, token: () => latest.current(), platform });
    if (hideBlocked) blocksOf(client);
    return client;
  }, [server]);
  const [error, setError] = useState<Refusal | undefined>(undefined);
  useEffect(() => {
    let isMounted = true;
    const off = rookery.on("state", ({ state }) => state === "connecting" && setError(undefined));
    rookery.start().catch((error: Refusal) => isMounted && setError(error));
    return () => {
      isMounted = false;
      off();
      rookery.close();
    };
  }, [rookery]);
  return createElement(Provide, { rookery, error }, children);
}

function useProvided(): Provided {
  const provided = useContext(Context);
  if (!provided) throw new Error("Rookery's hooks need a RookeryProvider around their component");
  return provided;
}

/** The client, for everything that has no hook: edits, reactions, files, `rest`. */
export const useRookery = (): Rookery => useProvided().rookery;

/** `error` says why the provider's client could not start, such as a token that the server refuses. */
export function useConnection(): { state: ConnectionState; error: Refusal | undefined } {
  const { rookery, error } = useProvided();
  return { state: useSnapshot(rookery, ["state"], () => rookery.connection.state, "offline"), error };
}

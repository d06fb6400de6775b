// The package is built where only TypeScript is installed. `npm run check` has the real types of this module.
declare module "react" {
  type ReactNode = unknown;
  type ReactElement = object;
  interface Context<T> {
    Provider: (props: { value: T }) => ReactNode;
  }
  function createContext<T>(initial: T): Context<T>;
  function createElement<Props>(type: (props: Props) => ReactNode, props: Props, children: ReactNode): ReactElement;
  function useContext<T>(context: Context<T>): T;
  function useEffect(effect: () => void | (() => void), dependencies: unknown[]): void;
  function useInsertionEffect(effect: () => void): void;
  function useMemo<T>(make: () => T, dependencies: unknown[]): T;
  function useRef<T>(initial: T): { current: T };
  function useState<T>(initial: T): [T, (value: T) => void];
  function useSyncExternalStore<T>(subscribe: (changed: () => void) => () => void, read: () => T, readOnServer: () => T): T;
}

/** Loads the part of the application behind the sign-in page. */
let loading: Promise<typeof import("../../Shell.svelte")> | undefined;

/** Loads it once; after a failure, again. */
export function loadShell(): Promise<typeof import("../../Shell.svelte")> {
  loading ??= import("../../Shell.svelte").catch((error: unknown) => {
    loading = undefined;
    throw error;
  });
  return loading;
}

/** Loads the pages and settings for single sign-on and second factors. */
export const loadSignIn = async () => (await loadShell()).loadSignIn();

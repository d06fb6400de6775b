import { isEmbedded } from "./host.js";

/**
 * Where this page is on its host: mostly at the top, or under a path such as `/chat/`. Browsers keep data by host, so pages
 * under different paths use different names.
 */
const path = location.pathname.slice(0, location.pathname.lastIndexOf("/"));

/** The server of this page, as the SDK wants it. The element names its server in the URL with which it loads this code. */
export const server = isEmbedded ? new URL(import.meta.url).searchParams.get("server")! : path && location.origin + path;

/** The URL of a path that the server has returned. */
export const onServer = (path: string): string => (isEmbedded ? new URL(path, new URL(server, location.href)).href : path);

/** The name under which this page keeps something in the browser. No path has a space, so no name begins with another one. */
export const ownName = (name: string): string => (isEmbedded ? `${server}/ ${name}` : path ? `${path}/ ${name}` : name);

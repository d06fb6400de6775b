/** Builds `<rookery-chat>` into `dist/embed/`, with `vite build --mode embed`. See `app/src/embed/element.ts`. */
import { transform } from "esbuild";
import type { CSSOptions, Plugin } from "vite";

type CssPlugin = NonNullable<Exclude<CSSOptions["postcss"], string | undefined>["plugins"]>[number];

/** Stands for the styles in `app/src/embed/client.ts`. */
const STYLES = "ROOKERY_STYLES";
const CLIENT = "client.js";
/** Only the application loads these on demand. The bundler would still move what they share with the client into separate files. */
export const APPLICATION_ONLY = /\/(DateMenu\.svelte|PollDialog\.svelte|later\/command\.js)\b/;

/** In a shadow root, `:root` matches nothing, and `rem` depends on the page, which may have set it to 10 pixels. */
export const inShadowRoot: CssPlugin = {
  postcssPlugin: "in-shadow-root",
  OnceExit(root) {
    // The fallback for `light-dark()` repeats the colours for all descendants, which would undo those from the page.
    root.walkRules(/^(?::root|&) \*$/, (rule) => void rule.remove());
    root.walkRules((rule) => void (rule.selector = rule.selector.replaceAll(":root", ".chat")));
    root.walkDecls((declaration) => void (declaration.value = declaration.value.replace(/(-?[\d.]+)rem\b/g, "calc($1 * var(--rem))")));
  },
};

/** Puts the styles into the client, and checks that each copy of the client is complete in itself. */
export function element(): Plugin {
  return {
    name: "element",
    // The SDK loads this module on demand. As a file of its own, it would share code and state with all copies of the client.
    transform: {
      filter: { id: /sdk\/src\/files\/files\.ts$/ },
      handler: (code) =>
        `import { decryptFile } from "./download.js";\n${code.replace('const { decryptFile } = await import("./download.js");', "")}`,
    },
    generateBundle: {
      // The styles are written last.
      order: "post",
      async handler(_, bundle) {
        const [name, styles] = Object.entries(bundle).find(([name]) => name.endsWith(".css"))!;
        delete bundle[name];
        for (const chunk of Object.values(bundle)) {
          if (chunk.type !== "chunk") continue;
          // That import would lack the query, and so evaluate another copy.
          if (chunk.imports.includes(CLIENT))
            this.error(`${chunk.fileName} imports ${CLIENT}: import its source statically in app/src/embed/`);
          if (chunk.fileName === CLIENT && chunk.imports.length)
            this.error(`all copies of ${CLIENT} would share ${chunk.imports.join(", ")}`);
          const define = { [STYLES]: JSON.stringify(styles.type === "asset" && styles.source.toString()) };
          // Vite leaves the white space in libraries.
          chunk.code = (await transform(chunk.code, { minifyWhitespace: true, define, charset: "utf8" })).code;
          const missing = APPLICATION_ONLY.exec(chunk.code);
          if (missing) this.error(`${chunk.fileName} loads ${missing[1]}, which the element lacks: check \`isEmbedded\` first`);
        }
      },
    },
  };
}

/** Builds `<rookery-chat>` into `dist/embed/`, with `vite build --mode embed`. See `app/src/embed/element.ts`. */
import { transformWithEsbuild, type CSSOptions, type Plugin } from "vite";

type CssPlugin = NonNullable<Exclude<CSSOptions["postcss"], string | undefined>["plugins"]>[number];

/** Stands for the styles in `app/src/embed/client.ts`. */
const STYLES = "ROOKERY_STYLES";
const CLIENT = "client.js";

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
    generateBundle: {
      // The styles are written last.
      order: "post",
      async handler(_, bundle) {
        const [name, styles] = Object.entries(bundle).find(([name]) => name.endsWith(".css"))!;
        delete bundle[name];
        for (const chunk of Object.values(bundle)) {
          if (chunk.type !== "chunk") continue;
          // That import would lack the query, and so evaluate another copy.
          if (chunk.imports.includes(CLIENT)) this.error(`${chunk.fileName} imports ${CLIENT}: import its source statically in app/src/embed/`);
          if (chunk.fileName === CLIENT && chunk.imports.length) this.error(`all copies of ${CLIENT} would share ${chunk.imports.join(", ")}`);
          const define = { [STYLES]: JSON.stringify(styles.type === "asset" && styles.source.toString()) };
          // Vite leaves the white space in libraries.
          chunk.code = (await transformWithEsbuild(chunk.code, chunk.fileName, { minifyWhitespace: true, define, sourcemap: false })).code;
        }
      },
    },
  };
}

import { vitePreprocess } from "@sveltejs/vite-plugin-svelte";

export default {
    preprocess: vitePreprocess(),
    compilerOptions: {
        runes: true,
        // Most components use this syntax. It has to be replaced before an update to Svelte 6.
        warningFilter: ({ code }) => !["class_directive_deprecated", "const_tag_deprecated"].includes(code),
    },
};

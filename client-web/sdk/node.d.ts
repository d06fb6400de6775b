// The package is built where only TypeScript is installed. `npm run check` has the real types of these modules.
declare module "node:*";

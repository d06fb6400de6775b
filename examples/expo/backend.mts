/** The app's backend: it creates a conversation, and issues tokens. Run it with `npm run backend`. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Backend } from "@rookery/sdk/backend";

const { ROOKERY_URL = "http://127.0.0.1:8080", ROOKERY_KEY = "", PORT = "3000", APP_ORIGIN = "http://localhost:8081" } = process.env;
const chat = new Backend(ROOKERY_URL, ROOKERY_KEY);

await chat.putRoom("order-1", { name: "Your order", members: ["ada"] });
await chat.send("order-1", "Thank you for your order.", { id: "greeting" });

const server = createServer(async (request, response) => {
    if (request.method !== "POST" || request.url !== "/chat-token") return void response.writeHead(404).end();
    // This stands for your own sign-in: here, every caller is Ada.
    const token = await chat.token("ada", { name: "Ada" }).catch((error: unknown) => console.error(error));
    // Only the app's web version needs this header.
    response.writeHead(token ? 200 : 502, { "access-control-allow-origin": APP_ORIGIN }).end(token ?? "");
});
server.listen(Number(PORT), "127.0.0.1", () => console.log(`Listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`));

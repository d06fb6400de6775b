// Socket.IO as a chat server: everybody who names themselves may join a room and speak. Settings as its documentation
// recommends for performance: WebSocket only, bufferutil, the first request not kept. It says its address on standard
// output.
import { createServer } from "node:http";
import { Server } from "socket.io";

const http = createServer();
const io = new Server(http, { transports: ["websocket"] });

// Each socket would keep its first HTTP request.
io.engine.on("connection", (socket) => {
  socket.request = null;
});
io.use((socket, next) => next(socket.handshake.auth.token ? undefined : new Error("who are you?")));
io.on("connection", (socket) => {
  const { room } = socket.handshake.auth;
  socket.join(room);
  socket.on("message", (message) => io.to(room).emit("message", message));
});
http.listen(0, "127.0.0.1", () => console.log(`http://127.0.0.1:${http.address().port}`));

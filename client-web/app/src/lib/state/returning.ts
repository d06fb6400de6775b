/** A client that starts from its view, so that the list of rooms needs no request. */
import { Rookery } from "@rookery/sdk";

/** The rooms of a view with the option `rooms: "recent"`. A user who has so many may have more, which only REST lists. */
const VIEW_ROOMS = 100;

export class ReturningClient extends Rookery {
  /** `start` calls this before it connects. If the first attempt to connect fails, REST may still work. */
  override async loadRooms(): Promise<void> {
    const { view, connection } = this;
    const hasAllRooms = () => view.under("rooms/").size < VIEW_ROOMS;
    if (connection.state === "offline" && hasAllRooms()) {
      const stops: (() => void)[] = [];
      await new Promise<unknown>((resolve) => {
        stops.push(
          view.on("changed", resolve),
          connection.on("state", ({ state }) => state !== "connecting" && state !== "ready" && resolve(state)),
        );
        connection.start();
      });
      for (const stop of stops) stop();
      if (view.isCurrent && hasAllRooms()) return;
    }
    await super.loadRooms();
  }
}

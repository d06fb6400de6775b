/** The form of the server's settings. */
import type { RoomName, Settings, SettingsChange } from "../resources.js";

export type Draft = Omit<SettingsChange, "default_rooms"> & { default_rooms: RoomName[] };

export function draftOf(settings: Settings): Draft {
  const {
    name = "",
    colour = "",
    call_url = "",
    registration,
    inviters,
    room_creators,
    bot_creators,
    default_rooms,
    default_rooms_for_api,
    second_factor,
    require_sso = false,
  } = settings;
  return {
    name,
    colour,
    call_url,
    registration,
    inviters,
    room_creators,
    bot_creators,
    default_rooms,
    default_rooms_for_api,
    second_factor,
    require_sso,
  };
}

const requestOf = (draft: Draft): SettingsChange => ({
  ...draft,
  name: draft.name.trim(),
  default_rooms: draft.default_rooms.map(({ id }) => id),
});

/** Only what the user has changed, so that saving does not undo another administrator's changes. */
export function changesOf(settings: Settings, draft: Draft): Partial<SettingsChange> {
  const before = requestOf(draftOf(settings));
  return Object.fromEntries(
    Object.entries(requestOf(draft)).filter(([name, value]) => String(value) !== String(before[name as keyof SettingsChange])),
  );
}

/** The form of the server's settings. */
import { expect, test } from "vitest";
import type { Settings } from "../src/admin/resources.js";
import { changesOf, draftOf } from "../src/admin/settings/changes.js";

const settings: Settings = {
  name: "Acme",
  registration: "invited",
  inviters: "everybody",
  room_creators: "everybody",
  bot_creators: "everybody",
  default_rooms: [{ id: "1", name: "general" }],
  default_rooms_for_api: false,
  second_factor: "optional",
  require_sso: false,
  fixed: [],
  retention: {},
  retention_step: 4096,
  mail: false,
  files: true,
};

test("only changed settings are sent", () => {
  const draft = draftOf(settings);
  expect(changesOf(settings, { ...draft, name: " Acme ", default_rooms: [...draft.default_rooms] })).toEqual({});
  expect(changesOf(settings, { ...draft, name: "", default_rooms: [], inviters: "administrators" })).toEqual({
    name: "",
    default_rooms: [],
    inviters: "administrators",
  });
});

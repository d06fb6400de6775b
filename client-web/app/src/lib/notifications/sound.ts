/** The sound of a notification: two notes that the browser synthesises. */
import { preferences } from "../settings/preferences.svelte.js";

/** Frequency in hertz, and start in seconds. */
const NOTES = [
  [784, 0],
  [1175, 0.11],
] as const;
const NOTE_SECONDS = 0.4;
const VOLUME = 0.15;
/** A browser that blocks sound never settles `resume`. */
const PATIENCE_MS = 500;

export const wantsSound = (): boolean => preferences.values["sound"] === true;
export const chooseSound = (isWanted: boolean): void => preferences.change({ sound: isWanted || null });

/** Returns whether the browser has allowed it. Most don't before the first click or key in a tab. */
export async function playSound(): Promise<boolean> {
  if (!("AudioContext" in globalThis)) return false;
  const audio = new AudioContext();
  await Promise.race([audio.resume(), new Promise((resolve) => setTimeout(resolve, PATIENCE_MS))]);
  const isAllowed = audio.state === "running";
  // An open context keeps the audio device awake.
  if (isAllowed)
    NOTES.map(([frequency, start]) => playNote(audio, frequency, audio.currentTime + start)).at(-1)!.onended = () => void audio.close();
  else void audio.close();
  return isAllowed;
}

function playNote(audio: AudioContext, frequency: number, start: number): OscillatorNode {
  const note = new OscillatorNode(audio, { frequency });
  const volume = new GainNode(audio, { gain: 0 });
  volume.gain
    .setValueAtTime(0, start)
    .linearRampToValueAtTime(VOLUME, start + 0.01)
    .exponentialRampToValueAtTime(0.001, start + NOTE_SECONDS);
  note.connect(volume).connect(audio.destination);
  note.start(start);
  note.stop(start + NOTE_SECONDS);
  return note;
}

/** Cleans a photo when it is attached, so that the user is warned before sending it. */
import { cleanPhoto } from "../../../../sdk/src/files/location.js";

/** `mayHaveLocation`: the file is a photo that could not be cleaned completely. */
export interface Cleaned {
  file: File;
  mayHaveLocation: boolean;
}

export async function withoutLocation(file: File): Promise<Cleaned> {
  const { content, mayHaveLocation } = await cleanPhoto(file);
  return { file: content === file ? file : new File([content], file.name, { type: file.type }), mayHaveLocation };
}

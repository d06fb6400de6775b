/** A number with its noun, such as "1,200 files". */
const counted =
  (locale: string) =>
  (count: number, one: string, more: string): string =>
    `${count.toLocaleString(locale)} ${count === 1 ? one : more}`;

export const inEnglish = counted("en");
export const inGerman = counted("de");

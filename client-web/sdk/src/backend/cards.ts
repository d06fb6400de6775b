/** A card in a system message. Its parts are shown in this order. Texts are Markdown, except labels and the titles of fields. */
export interface Card {
  /** Shown above the card. */
  pretext?: string;
  /** Of the bar at its side, as `#rrggbb`. */
  colour?: string;
  author?: CardLabel;
  title?: CardLabel;
  text?: string;
  /** A `short` field fits beside another one. */
  fields?: readonly { title?: string; value: string; short?: boolean }[];
  /** The URL of a picture, with its description. */
  picture?: CardLabel;
  /** Links that look like buttons. */
  buttons?: readonly CardLabel[];
  footer?: string;
  /** Shown beside the footer. In milliseconds since the Unix epoch. */
  at?: number;
}

/** A plain text that may be a link. */
export interface CardLabel {
  text: string;
  url?: string;
}

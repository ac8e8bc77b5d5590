/** Lets one message describe the current or a historical state: its author supplies each verb in both tenses. */

/** `verb('is', 'was')` */
export type InTense = (now: string, then: string) => string;

export const present: InTense = (now) => now;
export const past: InTense = (_, then) => then;

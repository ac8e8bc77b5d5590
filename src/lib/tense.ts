/** Sentences about the fleet as it is, or as it was: whoever writes one gives each verb in both tenses. */

/** `verb('is', 'was')` */
export type InTense = (now: string, then: string) => string;

export const present: InTense = (now) => now;
export const past: InTense = (_, then) => then;

/**
 * Makes text from users and agents safe to display, in the terminal and in the console. Characters that are invisible, or that
 * can forge a line, a colour or a reading direction, are replaced by their JSON escapes. Escaping compact JSON therefore yields
 * JSON with the same value, and escaping twice changes nothing.
 */

/** Controls, format characters (bidirectional, zero-width, tags), separators, lone surrogates, fillers and the blank Braille cell. */
const hidden = String.raw`[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\p{Default_Ignorable_Code_Point}\u2800]`;
/** A tall stack of combining marks would cover the neighbouring lines. No script needs more than a few. */
const stackedMark = String.raw`\p{M}(?<=\p{M}{6})`;

const pictograph = String.raw`\p{Extended_Pictographic}`;
const joiningLetter = `[${['Arab', 'Syrc', 'Deva', 'Beng', 'Guru', 'Gujr', 'Orya', 'Taml', 'Telu', 'Knda', 'Mlym', 'Sinh'].map((script) => String.raw`\p{sc=${script}}`).join('')}]`;
/** Invisible characters that are part of the spelling of an emoji or a word. */
const spelling = [
  String.raw`(?<=${pictograph})[\ufe0e\ufe0f]`,
  String.raw`(?<=[\d#*])\ufe0f\u20e3`,
  String.raw`(?<=${pictograph}[\ufe0f\p{Emoji_Modifier}]?)\u200d${pictograph}`,
  String.raw`(?<=${joiningLetter})[\u200c\u200d]${joiningLetter}`,
].join('|');

const unsafe = `(?=${hidden}|${stackedMark})(?!${spelling})[^]`;
const unsafeInLine = new RegExp(unsafe, 'gu');
const unsafeInBlock = new RegExp(String.raw`(?![\n\t]|\r\n)${unsafe}`, 'gu');

const shortEscapes: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** The text as a single line: `a⏎b` becomes `a\nb`, and U+202E becomes `\u202e`. */
export function visibleLine(text: string): string {
  return text.replaceAll(unsafeInLine, escapeOf);
}

/** Like `visibleLine`, but keeps line ends and tabs. Use it only where the text has a block of its own. */
export function visibleBlock(text: string): string {
  return text.replaceAll(unsafeInBlock, escapeOf);
}

function escapeOf(character: string): string {
  return (
    shortEscapes[character] ??
    character.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  );
}

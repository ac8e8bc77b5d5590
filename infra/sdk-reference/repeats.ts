/** Keeps one copy of each field that several sections describe alike. */
import { anchorOf } from './links.ts';

/** A shorter description is quicker to read than to look up. */
const WORDS_MIN = 13;

/** In each later section, such a field links to the first. */
export function withoutRepeats(pages: ReadonlyMap<string, string>): Map<string, string> {
  const firstLinks = new Map<string, string>();
  const shortened = (file: string, text: string): string => {
    let link = '';
    return text.replaceAll(
      /^## (.*)|^- (\*\*`[^`]+`\*\*)(.*)/gm,
      (line, heading?: string, name?: string, rest?: string) => {
        if (heading !== undefined) link = `[${heading}](${file}#${anchorOf(heading)})`;
        if (rest === undefined || rest.split(' ').length <= WORDS_MIN) return line;
        const first = firstLinks.getOrInsert(line, link);
        return first === link ? line : `- ${name ?? ''}: See ${first}.`;
      },
    );
  };
  return new Map([...pages].map(([file, text]) => [file, shortened(file, text)]));
}

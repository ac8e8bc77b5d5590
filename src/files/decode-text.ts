/** Decodes the text that users supply: UTF-8, with or without a byte order mark. Every line end becomes `\n`. */
import { TextDecoder } from 'node:util';

/** The message completes "the file …". */
export class EncodingError extends Error {
  override readonly name = 'EncodingError';

  constructor(options?: ErrorOptions) {
    super('is not UTF-8 text; save it as UTF-8', options);
  }
}

/** Throws `EncodingError`. */
export function decodeText(bytes: Uint8Array): string {
  return chunkDecoder()(bytes, true);
}

/** Returns a function that takes the chunks of one text in order. It throws `EncodingError`. */
export function chunkDecoder(): (chunk: Uint8Array, isLast: boolean) => string {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let endsWithReturn = false;
  return (chunk, isLast) => {
    // The zero bytes of UTF-16 are valid UTF-8.
    if (chunk.includes(0)) throw new EncodingError();
    let text: string;
    try {
      text = decoder.decode(chunk, { stream: !isLast });
    } catch (cause) {
      throw new EncodingError({ cause });
    }
    // A CRLF may span two chunks.
    const rest = endsWithReturn && text.startsWith('\n') ? text.slice(1) : text;
    endsWithReturn = text.endsWith('\r');
    return rest.replaceAll(/\r\n?/g, '\n');
  };
}

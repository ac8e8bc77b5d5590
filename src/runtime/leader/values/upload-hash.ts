/** Hashes a text that arrives in parts, both whole and without the marks that may end it. */
import { createHash, type Hash } from 'node:crypto';
import { hasAnyMarks, trimmedLengthOf } from '../../../wire/encoding/marked-text.ts';

/** More than `hasAnyMarks` looks at. */
const TAIL_LENGTH = 16;

export class UploadHash {
  readonly #whole = createHash('sha256');
  /** Up to the last character that is not white space. */
  #trimmed: Hash | null = null;
  #tail = '';

  update(part: Buffer): void {
    const length = trimmedLengthOf(part);
    if (length > 0) this.#trimmed = this.#whole.update(part.subarray(0, length)).copy();
    this.#whole.update(part.subarray(length));
    this.#tail = (this.#tail + part.subarray(-TAIL_LENGTH).toString('latin1')).slice(-TAIL_LENGTH);
  }

  whole(): string {
    return this.#whole.copy().digest('base64url');
  }

  /** Undefined if the text has no marks. */
  ofJson(): string | undefined {
    return hasAnyMarks(this.#tail) ? this.#trimmed?.copy().digest('base64url') : undefined;
  }
}

/** Displays a JSON value, such as a payload, a result or a proposal's data. */
import { addressOf } from '../api/request.ts';
import { piecesOf } from './json-text.ts';

const SHOWN = 20_000;

interface Props {
  readonly value: unknown;
  /** The API path of the full value, linked if the display is truncated. Absent if it cannot be read again. */
  readonly from?: string;
  /** Shown instead of a value that was not fetched. */
  readonly preview?: { readonly text: string; readonly bytes: number } | undefined;
  /** Line width in characters. */
  readonly width?: number;
}

export function Json({ value, from, preview, width = 46 }: Props) {
  const { pieces, isCut } =
    preview === undefined
      ? piecesOf(value, { limit: SHOWN, width })
      : { pieces: [{ text: preview.text, isName: false }], isCut: true };
  return (
    <pre tabIndex={0}>
      {pieces.map(({ text, isName }, index) => (isName ? <b key={index}>{text}</b> : text))}
      {isCut && ' … '}
      {isCut && from !== undefined && (
        <a class="accent" href={addressOf(from)} target="_blank" rel="noreferrer">
          show the full value{preview !== undefined && ` (${preview.bytes.toLocaleString('en')} bytes)`}
        </a>
      )}
    </pre>
  );
}

/** A question from a page, which is not trusted: its check, and its forms for the model and for other pages. */
import type { UserModelMessage } from 'ai';
import { isRecord } from '../domain/base/fields.ts';
import { truncated } from '../lib/cut-text.ts';
import { fits, TEXT_LENGTH_MAX } from './ui-chunks.ts';

type Part =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'file'; readonly mediaType: string; readonly url: string; readonly filename?: string };

interface Question {
  readonly id: string;
  readonly parts: readonly Part[];
  /** Why the message is not `{ id, parts }` with texts and files. It then has no parts. */
  readonly problem?: string;
}

const PARTS_MAX = 20;
const LABEL_LENGTH_MAX = 200;
/** The SDK would download any other URL, from inside the agent's network. */
const DATA_URL = /^data:[^,]{0,200};base64,/;

export function questionIn(message: unknown): Question {
  const { id, parts } = isRecord(message) ? message : { id: null, parts: null };
  if (!isLabel(id) || id === '')
    return {
      id: 'invalid',
      parts: [],
      problem: `id must be a string of 1 to ${LABEL_LENGTH_MAX} characters`,
    };
  if (!Array.isArray(parts) || parts.length === 0 || parts.length > PARTS_MAX)
    return { id, parts: [], problem: `parts must be a list of 1 to ${PARTS_MAX} parts` };
  const checked = parts.map(partIn);
  const wrong = checked.indexOf(null);
  if (wrong < 0) return { id, parts: checked as Part[] };
  return { id, parts: [], problem: `parts.${wrong} must be a text, or a file with a base64 data URL` };
}

function partIn(part: unknown): Part | null {
  if (!isRecord(part)) return null;
  const { type, text, mediaType, url, filename } = part;
  if (type === 'text' && typeof text === 'string') return { type, text };
  if (type !== 'file' || !isLabel(mediaType) || typeof url !== 'string') return null;
  // Base64 has no colon, so the data cannot be taken for a URL either.
  if (!DATA_URL.test(url) || url.includes(':', url.indexOf(','))) return null;
  const file = { type, url, mediaType: mediaType === '' ? 'application/octet-stream' : mediaType } as const;
  return typeof filename === 'string' ? { ...file, filename: truncated(filename, LABEL_LENGTH_MAX) } : file;
}

function isLabel(value: unknown): value is string {
  return typeof value === 'string' && value.length <= LABEL_LENGTH_MAX;
}

export function forModel({ parts }: Question): UserModelMessage {
  const content = parts.map((part) => {
    if (part.type === 'text') return part;
    const { url, ...file } = part;
    return { ...file, data: url.slice(url.indexOf(',') + 1) };
  });
  return { role: 'user', content };
}

/** A UI message that fits into a piece of output. If it must, it leaves out the contents of files, and then cuts texts. */
export function forPage({ id, parts }: Question): object {
  const withoutFiles = parts.map((part) => (part.type === 'file' ? { ...part, url: '' } : part));
  const length = Math.floor(TEXT_LENGTH_MAX / parts.length);
  const cut = withoutFiles.map((part) =>
    part.type === 'text' ? { ...part, text: truncated(part.text, length) } : part,
  );
  return { id, role: 'user', parts: [parts, withoutFiles].find((each) => fits(JSON.stringify(each))) ?? cut };
}

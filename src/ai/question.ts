/** A question from a page, which is not trusted: its check, and its forms for the model and for other pages. */
import type { UserModelMessage } from 'ai';
import { given, isRecord } from '../domain/base/fields.ts';
import { truncated } from '../lib/cut-text.ts';
import { fits, TEXT_LENGTH_MAX } from './ui-chunks.ts';

type Part =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'file'; readonly mediaType: string; readonly url: string; readonly filename?: string };

/** What a page has sent with a question. It comes from the user's browser, so check what you use. */
export interface ChatRequest {
  /** Whether the user asked a new question, edited one, or requested another answer. */
  readonly trigger: 'question' | 'edit' | 'regenerate';
  /** The id of the user message. */
  readonly messageId: string;
  /** The `metadata` of the user message, which every page gets too. */
  readonly messageMetadata: unknown;
  /** The option `body` of `sendMessage` or `regenerate`. Default `{}`. */
  readonly body: Readonly<Record<string, unknown>>;
  /** Their option `metadata`. */
  readonly metadata: unknown;
}

export interface ChatQuestion {
  /** Of the turn. An edit has a new one, while its message keeps the id of the turn that first asked it. */
  readonly id: string;
  readonly parts: readonly Part[];
  readonly request: ChatRequest;
  /** Why it is refused, for the page. It then has no parts. */
  readonly problem?: string;
}

/** By the type of the message. Each has its own, so that a token grants them one by one. */
export const triggers = {
  question: 'question',
  'edit-question': 'edit',
  'regenerate-answer': 'regenerate',
} as const;

const METADATA_BYTES_MAX = 4_096;
const PARTS_MAX = 20;
const LABEL_LENGTH_MAX = 200;
/** The SDK would download any other URL, from inside the agent's network. */
const DATA_URL = /^data:[^,]{0,200};base64,/;

export function questionIn(message: Readonly<Record<string, unknown>>): ChatQuestion {
  const { type, id, parts, replaces, body, metadata, messageMetadata } = message;
  const trigger = triggers[type as keyof typeof triggers];
  const messageId = trigger === 'question' ? id : replaces;
  const question: ChatQuestion = {
    id: isId(id) ? id : 'invalid',
    parts: [],
    request: {
      trigger,
      messageId: isId(messageId) ? messageId : 'invalid',
      messageMetadata,
      body: isRecord(body) ? body : {},
      metadata,
    },
  };
  const invalid = (why: string): ChatQuestion => refused(question, `The question is invalid: ${why}.`);
  if (!isId(id) || !isId(messageId))
    return invalid(`${isId(id) ? 'replaces' : 'id'} must be a string of 1 to ${LABEL_LENGTH_MAX} characters`);
  if (trigger === 'regenerate') return question;
  if (!Array.isArray(parts) || parts.length === 0 || parts.length > PARTS_MAX)
    return invalid(`parts must be a list of 1 to ${PARTS_MAX} parts`);
  const checked = parts.map((part) => partIn(part, trigger === 'edit'));
  const wrong = checked.indexOf(null);
  if (wrong < 0) return { ...question, parts: checked as Part[] };
  return invalid(`parts.${wrong} must be a text, or a file with a base64 data URL`);
}

export function refused(question: ChatQuestion, problem: string): ChatQuestion {
  return { ...question, parts: [], problem };
}

/** In an edit, a file with an empty `url` stands for the earlier file of that name. */
function partIn(part: unknown, isEdit: boolean): Part | null {
  if (!isRecord(part)) return null;
  const { type, text, mediaType, url, filename } = part;
  if (type === 'text' && typeof text === 'string') return { type, text };
  if (type !== 'file' || !isLabel(mediaType) || typeof url !== 'string') return null;
  // Base64 has no colon, so the data cannot be taken for a URL either.
  const isForeign = !DATA_URL.test(url) || url.includes(':', url.indexOf(','));
  if (isForeign && !(isEdit && url === '')) return null;
  const file = { type, url, mediaType: mediaType === '' ? 'application/octet-stream' : mediaType } as const;
  return typeof filename === 'string' ? { ...file, filename: truncated(filename, LABEL_LENGTH_MAX) } : file;
}

function isLabel(value: unknown): value is string {
  return typeof value === 'string' && value.length <= LABEL_LENGTH_MAX;
}

function isId(value: unknown): value is string {
  return isLabel(value) && value !== '';
}

export function forModel({ parts }: ChatQuestion): UserModelMessage {
  const content = parts.map((part) => {
    if (part.type === 'text') return part;
    const { url, ...file } = part;
    return { ...file, data: url.slice(url.indexOf(',') + 1) };
  });
  return { role: 'user', content };
}

/** The reverse of `forModel`. */
export function partsOf({ content }: UserModelMessage): Part[] {
  if (typeof content === 'string') return [{ type: 'text', text: content }];
  return content.flatMap((part): Part | [] => {
    if (part.type === 'text') return part;
    if (part.type !== 'file') return [];
    const { data, ...file } = part;
    return typeof data === 'string' ? { ...file, url: `data:${file.mediaType};base64,${data}` } : [];
  });
}

/** A UI message that fits into a piece of output. If it must, it leaves out the contents of files, and then cuts texts and leaves out long metadata. */
export function forPage({ id, parts, request: { messageMetadata: metadata } }: ChatQuestion): object {
  const withoutFiles = parts.map((part) => (part.type === 'file' ? { ...part, url: '' } : part));
  const length = Math.floor(TEXT_LENGTH_MAX / parts.length);
  const cut = withoutFiles.map((part) =>
    part.type === 'text' ? { ...part, text: truncated(part.text, length) } : part,
  );
  const message = { id, role: 'user', ...given({ metadata }) };
  const whole = [parts, withoutFiles]
    .map((each) => ({ ...message, parts: each }))
    .find((each) => fits(JSON.stringify(each)));
  const isShort = Buffer.byteLength(JSON.stringify(metadata ?? null)) <= METADATA_BYTES_MAX;
  return whole ?? { ...(isShort ? message : { id, role: 'user' }), parts: cut };
}

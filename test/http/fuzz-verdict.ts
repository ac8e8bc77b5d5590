/** Classifies a request as valid, invalid or unspecified, by the document's schemas and descriptions. In doubt, it is unspecified. */
import { parseBoolean } from '../../src/lib/parse/boolean.ts';
import { parseDuration } from '../../src/lib/parse/duration.ts';
import { isPersonName } from '../../src/lib/parse/name.ts';
import { parseTimestamp } from '../../src/lib/parse/timestamp.ts';
import type { ApiDocument, Parameter } from './fuzz-document.ts';
import { isGoodType, type FuzzRequest } from './fuzz-request.ts';

export type Verdict = 'valid' | 'refused' | 'open';

/** Above this size, a size error may precede any other. */
const SMALL_BODY_BYTES = 100_000;
/** This depth is valid anywhere in a body. Up to `DEPTH_MAX`, validity depends on the position. */
const DEPTH_SOUND = 33;
const DEPTH_MAX = 35;
/** Such integers occur only in the pathological bodies, and never inside strings. */
const longInteger = /[:,[](-?\d{16,})(?:\.0+)?(?=[,\]}])/g;
const deciders = /"(people|approvals|agents)"\s*:/;
/** Task options that exclude or need others, also within a batch. Only their descriptions say so. */
const relatedOptions = /"(run_at|backoff|idempotency_key|name|replaces|max_delay_ms|to_each)"\s*:/;
/** A reminder's name needs a delay, and its interval needs a name. */
const reminderOptions = /"(reminder|every_ms)"\s*:/;
/** Parameters whose rules are only in their descriptions: times, time zones and event kinds. */
const saidInWords = new Set([
  'at',
  'time',
  'from',
  'to',
  'since',
  'until',
  'entered_before',
  'around',
  'timezone',
  'kinds',
]);
/** Operations that select tasks by ids or by a filter. */
const choosing = new Set(['cancelTasks', 'retryTasks', 'deleteTasks', 'sendToTasks']);

/** `segments` holds the path parameters as they appear in the URL. */
export function verdictOf(
  document: ApiDocument,
  request: FuzzRequest,
  segments: ReadonlyMap<string, string>,
): Verdict {
  const all = [
    ofPath(document, request, segments),
    ofQuery(document, request),
    ofBody(document, request),
    ...request.headers.map(([name, value]) => ofHeader(request, name, value)),
  ];
  if (all.includes('refused')) return 'refused';
  return all.includes('open') ? 'open' : 'valid';
}

function ofPath(
  document: ApiDocument,
  { operation }: FuzzRequest,
  segments: ReadonlyMap<string, string>,
): Verdict {
  for (const parameter of operation.parameters.filter((each) => each.in === 'path')) {
    const id = decoded(segments.get(parameter.name) ?? '');
    if (id === null || !document.allowsParameter(operation, parameter, id)) return 'refused';
  }
  return 'valid';
}

function ofQuery(document: ApiDocument, request: FuzzRequest): Verdict {
  const { operation, query } = request;
  const known = operation.parameters.filter((each) => each.in === 'query');
  const isGiven = ({ name }: Parameter): boolean => query.some(([each]) => decoded(each) === name);
  if (known.some((each) => each.required === true && !isGiven(each))) return 'refused';
  if (query.length === 0) return 'valid';
  // Query parameters on an operation that defines none are unspecified.
  if (known.length === 0) return 'open';
  const names = query.map(([name]) => name);
  if (new Set(names).size < names.length) return 'refused';
  const all = query.map(([name, text]): Verdict => {
    const parameter = known.find((each) => each.name === decoded(name));
    if (parameter === undefined) return isBlank(name, text) ? 'open' : 'refused';
    return ofParameter(document, request, parameter, decoded(text));
  });
  if (all.includes('refused')) return 'refused';
  // Only the description of `archived` says that it excludes `sort`.
  if (names.includes('archived') && names.includes('sort')) return 'open';
  // The same holds for what a count needs and excludes. And only a fleet knows which fields its types index.
  const excluded = ['search', 'error', 'sort', 'archived'].some((name) => names.includes(name));
  if (
    ['by', 'where', 'unindexed'].some((name) => names.includes(name)) ||
    (names.includes('count') && excluded)
  )
    return 'open';
  // Likewise, only its description says that `task_type` must equal `type`.
  if (names.includes('task_type') && names.includes('type')) return 'open';
  return all.includes('open') ? 'open' : 'valid';
}

/** `?=`, which some read as a parameter without a name and others as nothing. */
function isBlank(name: string, text: string): boolean {
  return name === '' && text === '';
}

function ofParameter(
  document: ApiDocument,
  { operation }: FuzzRequest,
  parameter: Parameter,
  text: string | null,
): Verdict {
  if (text === null) return 'open';
  const { type } = parameter.schema;
  // No schema says that a cursor must come from a previous page. A lone surrogate cannot be put in a URL.
  if (parameter.name === 'cursor') return 'open';
  const value = fromText(type, text);
  // People's spellings, such as `yes` and `5m`, are accepted although the schema has a boolean or a number.
  if (typeof value === 'string' && type === 'boolean' && parseBoolean(text).ok) return 'open';
  if (typeof value === 'string' && /_(ms|seconds)$/.test(parameter.name) && parseDuration(text).ok)
    return 'open';
  if (!document.allowsParameter(operation, parameter, value)) return 'refused';
  if (saidInWords.has(parameter.name)) return 'open';
  return type === 'string' || type === undefined || String(value) === text ? 'valid' : 'open';
}

function fromText(type: string | undefined, text: string): unknown {
  if (type === 'boolean') return text === 'true' ? true : text === 'false' ? false : text;
  if (type === 'integer' || type === 'number')
    return text.trim() !== '' && Number.isFinite(Number(text)) ? Number(text) : text;
  return text;
}

function ofHeader({ operation }: FuzzRequest, name: string, value: string): Verdict {
  if (!operation.parameters.some((each) => each.in === 'header' && each.name === name)) return 'valid';
  if (name === 'Min-Sequence') return /^\d{1,15}$/.test(value) ? 'valid' : 'refused';
  if (name === 'Idempotency-Key') return /^[\x20-\x7e]{1,255}$/.test(value) ? 'valid' : 'refused';
  return 'valid';
}

function ofBody(document: ApiDocument, { operation, body, contentType }: FuzzRequest): Verdict {
  if (operation.body === null) return body === null ? 'valid' : 'open';
  if (body === null || body.length === 0) return document.allowsBody(operation, {}) ? 'open' : 'refused';
  if (!isGoodType(contentType)) return 'refused';
  const value = parsed(body);
  if (value === undefined || !isSendable(value, DEPTH_MAX) || changesIntegers(body)) return 'refused';
  if (!document.allowsBody(operation, value)) return 'refused';
  // The rules for combining people and fleet votes are only in the descriptions.
  if (deciders.test(body.toString('utf8')) || choosing.has(operation.id)) return 'open';
  // So are the valid field combinations of limits, schedules and task tokens.
  if (['setLimit', 'setSchedule', 'mintTaskToken'].includes(operation.id)) return 'open';
  if (breaksDescription(value)) return 'refused';
  if (operation.id.startsWith('sendMessage') && reminderOptions.test(body.toString('utf8'))) return 'open';
  if (operation.id === 'createTask' && relatedOptions.test(body.toString('utf8'))) return 'open';
  if (
    operation.id.startsWith('sendMessage') &&
    /"(run_at|backoff|once|reminder)"\s*:/.test(body.toString('utf8'))
  )
    return 'open';
  // An agent may drop the event, or refuse the call.
  if (/^(requestSnapshot|callActor)/.test(operation.id)) return 'open';
  if (operation.id === 'retryTask' && /"from"\s*:/.test(body.toString('utf8'))) return 'open';
  return body.length <= SMALL_BODY_BYTES && isSendable(value, DEPTH_SOUND) ? 'valid' : 'open';
}

/** The syntax of people's names and of times is in the descriptions, not in the schemas. */
function breaksDescription(body: unknown): boolean {
  const { voter, voters, proposer, run_at } = (body ?? {}) as {
    voter?: string;
    voters?: string[];
    proposer?: string;
    run_at?: string | number;
  };
  const names = [voter, voters, proposer].flat().filter((name) => name !== undefined);
  return !names.every(isPersonName) || (run_at !== undefined && !parseTimestamp(String(run_at)).ok);
}

function changesIntegers(body: Buffer): boolean {
  const integers = [...body.toString('utf8').matchAll(longInteger)].map(([, digits = '']) => digits);
  return integers.some((digits) => String(Number(digits)) !== digits);
}

function parsed(body: Buffer): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body)) as unknown;
  } catch {
    return undefined;
  }
}

/** Whether a value may be sent: not too deep, finite numbers, and text that survives UTF-8. */
function isSendable(value: unknown, depth: number): boolean {
  if (typeof value === 'string') return !/\p{Surrogate}/u.test(value);
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object' || value === null) return true;
  if (depth === 0) return false;
  return Object.entries(value).every(([key, each]) => isSendable(key, 1) && isSendable(each, depth - 1));
}

function decoded(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}

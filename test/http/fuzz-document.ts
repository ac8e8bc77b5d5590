/**
 * Uses a running server's OpenAPI document as the oracle for its operations, their inputs and their allowed responses. It never
 * consults the server's code.
 */
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import addFormats from 'ajv-formats';
import type { JsonSchema } from '../../src/wire/validation/naming.ts';

export interface Parameter {
  readonly in: 'path' | 'query' | 'header';
  readonly name: string;
  readonly schema: JsonSchema;
  readonly required?: boolean;
}

export interface Operation {
  readonly id: string;
  readonly method: string;
  /** As written in the document: `/coordination/tasks/{task_id}`. */
  readonly path: string;
  readonly parameters: readonly Parameter[];
  readonly body: JsonSchema | null;
  readonly statuses: readonly number[];
}

export interface ApiDocument {
  /** Excludes WebSockets. */
  readonly operations: readonly Operation[];
  allowsBody(operation: Operation, body: unknown): boolean;
  allowsParameter(operation: Operation, parameter: Parameter, value: unknown): boolean;
  /** The ways in which a response violates the document. */
  faultsOf(operation: Operation, answer: Answered): readonly string[];
}

export interface Answered {
  readonly status: number;
  /** Without parameters; empty if none was sent. */
  readonly contentType: string;
  readonly text: string;
}

interface RawOperation {
  readonly operationId: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Record<string, { readonly schema: JsonSchema }> };
  readonly responses: Record<string, { readonly content?: Record<string, unknown> }>;
}

interface RawDocument {
  readonly paths: Record<string, Record<string, RawOperation>>;
}

/** Upgrades and streams, which have no single answer. */
const socketPaths = new Set([
  '/coordination/events',
  '/coordination/live',
  '/coordination/recent',
  '/coordination/tasks/{task_id}/output',
  '/coordination/tasks/{task_id}/snapshots',
  '/coordination/tasks/output',
  '/coordination/tasks/snapshots',
]);
const JSON_TYPE = 'application/json';

export async function readDocument(url: string): Promise<ApiDocument> {
  const raw = (await (await fetch(`${url}/openapi.json`)).json()) as RawDocument;
  const schemas = compilerOf(raw);
  const pointers = new Map<string, readonly string[]>();
  const operations = Object.entries(raw.paths)
    .filter(([path]) => !socketPaths.has(path))
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, each]) => {
        pointers.set(each.operationId, ['paths', path, method]);
        return operationOf(path, method, each);
      }),
    );
  const at = ({ id }: Operation, ...rest: readonly (string | number)[]): ValidateFunction =>
    schemas([...(pointers.get(id) ?? []), ...rest]);
  return {
    operations,
    allowsBody: (operation, body) => at(operation, 'requestBody', 'content', JSON_TYPE, 'schema')(body),
    allowsParameter: (operation, parameter, value) =>
      at(operation, 'parameters', operation.parameters.indexOf(parameter), 'schema')(value),
    faultsOf: (operation, answer) => faultsIn(operation, answer, (...rest) => at(operation, ...rest)),
  };
}

function operationOf(path: string, method: string, raw: RawOperation): Operation {
  return {
    id: raw.operationId,
    method: method.toUpperCase(),
    path,
    parameters: raw.parameters ?? [],
    body: raw.requestBody?.content[JSON_TYPE]?.schema ?? null,
    statuses: Object.keys(raw.responses).map(Number),
  };
}

function faultsIn(
  operation: Operation,
  { status, contentType, text }: Answered,
  at: (...rest: readonly string[]) => ValidateFunction,
): readonly string[] {
  if (!operation.statuses.includes(status)) return [`status ${status} is not in the document`];
  let check: ValidateFunction;
  try {
    check = at('responses', String(status), 'content', contentType, 'schema');
  } catch {
    return [`content type "${contentType}" of ${status} is not in the document`];
  }
  const body = contentType.endsWith('json') ? parsed(text) : text;
  if (check(body)) return [];
  return (check.errors ?? []).map((each) => `${status}: ${each.instancePath} ${each.message ?? ''}`);
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** Most validators run only a few times, so this one spends no time on making them fast. */
export function newAjv(): Ajv2020 {
  return new Ajv2020({ strict: false, allErrors: true, inlineRefs: false, code: { optimize: false } });
}

/** Validators by JSON Pointer into the document; each is compiled once. */
function compilerOf(document: RawDocument): (path: readonly (string | number)[]) => ValidateFunction {
  const ajv = newAjv();
  addFormats.default(ajv);
  // Responses may contain only documented fields.
  ajv.addSchema(closed(document) as object, 'document');
  const made = new Map<string, ValidateFunction>();
  return (path) => {
    const escaped = path.map((part) =>
      encodeURIComponent(String(part).replaceAll('~', '~0').replaceAll('/', '~1')),
    );
    const pointer = `document#/${escaped.join('/')}`;
    const known = made.get(pointer) ?? ajv.compile({ $ref: pointer });
    made.set(pointer, known);
    return known;
  };
}

/** A copy of the schemas that forbids additional properties wherever properties are listed. */
function closed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(closed);
  const copy = Object.fromEntries(Object.entries(value).map(([key, each]) => [key, closed(each)]));
  return 'properties' in copy && copy['type'] === 'object' ? { additionalProperties: false, ...copy } : copy;
}

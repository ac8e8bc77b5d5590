/**
 * Validates requests with the wire's validators, after `request-text.ts` has parsed their text.
 */
import type { FastifyInstance, FastifySchema, FastifySchemaCompiler } from 'fastify';
import { isRecord } from '../../domain/base/fields.ts';
import { errorOf, invalid, type ConclaveError, type FieldProblem } from '../../domain/base/errors.ts';
import { contentTypes } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { BODY_BYTES_MAX } from '../requests/limits.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { HttpError } from '../requests/problem.ts';
import { parseBody, parseParameters } from './request-text.ts';

type Checked = { readonly value: unknown } | { readonly error: Error };
type Check = (value: unknown) => Checked;

/** `parseLarge` gets the bodies above the usual limit, which only the routes with a payload or message accept. */
export function readJsonOnly(app: FastifyInstance, parseLarge: (body: Buffer) => Promise<unknown>): void {
  app.removeAllContentTypeParsers();
  const options = { parseAs: 'buffer', bodyLimit: BODY_BYTES_MAX } as const;
  app.addContentTypeParser<Buffer>(contentTypes.json, options, (request, body, done) => {
    try {
      const { 'content-encoding': coding = 'identity' } = request.headers;
      if (coding !== 'identity')
        throw new HttpError('UNSUPPORTED_MEDIA_TYPE', 'send uncompressed JSON, without Content-Encoding');
      if (body.length <= BODY_BYTES_MAX) done(null, parseBody(body));
      else parseLarge(body).then((parsed) => done(null, parsed), done);
    } catch (error) {
      done(error as ConclaveError);
    }
  });
}

export const compileCheck: FastifySchemaCompiler<FastifySchema> = ({ schema, httpPart }) => {
  const check = checkOf(schema as JsonSchema);
  if (httpPart === 'querystring' || httpPart === 'params') {
    return (parameters) => {
      try {
        return check(parseParameters(schema as JsonSchema, parameters));
      } catch (error) {
        return { error: error as ConclaveError };
      }
    };
  }
  // Headers are validated where they are read.
  if (httpPart === 'headers') return (headers: unknown) => ({ value: headers });
  // Treat a missing body as an empty object.
  if (httpPart === 'body') return (body) => check(body ?? {});
  return check;
};

/** Validates a body against one of two schemas, chosen by a field that only the second has. */
export function compileEither(of: {
  readonly field: string;
  readonly without: JsonSchema;
  readonly with: JsonSchema;
}): FastifySchemaCompiler<FastifySchema> {
  const [one, other] = [checkOf(of.without), checkOf(of.with)];
  return (route) => {
    if (route.httpPart !== 'body') return compileCheck(route);
    return (body: unknown) => (isRecord(body) && of.field in body ? other(body) : one(body ?? {}));
  };
}

function checkOf(schema: JsonSchema): Check {
  const validator = validatorFor(schema);
  return (value) => {
    const admitted = validator.check(value);
    if (admitted.kind === 'ok') return { value };
    const { code, fields } = admitted.problem;
    if (code !== 'INVALID' || fields === undefined) return { error: errorOf(admitted.problem) };
    return { error: errorOf(invalid(fields.map(ofBody))) };
  };
}

/** The wire calls the root `message`; HTTP calls it `body`. The root is never missing, but a field of that name can be. */
function ofBody({ field, message }: FieldProblem): FieldProblem {
  return { field: field === 'message' && message !== 'is required' ? 'body' : field, message };
}

/** Routes to list the fleet's settings, and to reset one. */
import type { FastifyInstance } from 'fastify';
import { defaultSettings } from '../../domain/settings/settings.ts';
import { isFleetSetting } from '../../domain/settings/stored-settings.ts';
import type { Backend } from '../backend.ts';
import { addView } from '../requests/read-route.ts';
import { answers, problems, ref, writing } from '../schemas/openapi.ts';
import { asOf, exactly, shapes } from '../schemas/schemas.ts';

const path = '/coordination/settings';
const setting = {
  type: 'string',
  description: 'the name of a setting that the fleet stores',
  enum: Object.keys(defaultSettings).filter(isFleetSetting),
  examples: ['endedRunsMs'],
};

export function addSettings(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, path, {
    operationId: 'listSettings',
    tags: ['limits'],
    summary: "List the fleet's settings, each with the agent that gave its value",
    gives: answers('the settings', ref('Settings')),
    look: 'settings',
    bodyOf: shapes.settings.outward,
  });
}

export function addResetSetting(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  app.delete<{ Params: { readonly setting: string } }>(
    `${path}/:setting`,
    writing('admin', {
      operationId: 'resetSetting',
      tags: ['limits'],
      summary: 'Return a setting to its default, until an agent starts that sets it',
      params: exactly({ setting }),
      response: { 200: answers('it has its default', exactly({ setting, as_of: asOf })), ...problems(409) },
    }),
    async (request, reply) => {
      await writes.write({ request, reply }, 'resetSetting', { ...request.params, key: freshKey() });
      return reads.answer(reply, { setting: request.params.setting });
    },
  );
}

/** The route for a statechart's current state, which viewers poll. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { ledgerCharts, processCharts, type MachineView } from '../../wire/views/protocol-charts.ts';
import type { Backend } from '../backend.ts';
import { machineAt } from '../live/past-machines.ts';
import { whenOf } from '../schemas/moment-query.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { idParameter } from '../schemas/pages.ts';
import { reading } from '../requests/read-route.ts';
import { exactly, shapes } from '../schemas/schemas.ts';

interface ByKindAndId {
  readonly Params: { readonly kind: MachineView['kind']; readonly id: string };
}

const params = exactly({
  kind: { type: 'string', enum: [...processCharts, ...ledgerCharts], description: 'which chart' },
  id: idParameter,
});

export function addMachineRoutes(app: FastifyInstance, { reads, machines }: Backend): void {
  app.get<ByKindAndId>(
    '/coordination/machines/:kind/:id',
    reading(reads, {
      operationId: 'getMachine',
      tags: ['status'],
      summary: 'Get the state and recent transitions of a statechart',
      params,
      gives: answers('the chart', ref('Machine')),
    }),
    async (request, reply) => {
      const { kind, id } = request.params;
      const { outward } = shapes.machine;
      if (whenOf(request.query) === null) return reads.answer(reply, outward(await machines.look(kind, id)));
      // What is gone today may have existed then.
      const now = await machines.look(kind, id).catch((error: unknown) => {
        if (error instanceof ConclaveError) return error;
        throw error;
      });
      return reads.show(
        { request, reply },
        {
          look: 'chartMoment',
          asked: { kind, id },
          bodyOf: (then) => outward(machineAt({ kind, id }, now, then)),
        },
      );
    },
  );
}

import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Autoscale, Policy } from '../../api.ts';
import { networkEntry, taskEntry } from '../../view/entries.ts';
import { isFaulty, worstFirst } from '../../view/health.ts';
import { jobFacts } from '../../view/jobs.ts';
import { aroundService } from '../../view/problems.ts';
import { clockTime } from '../../view/text.ts';
import { useRequest } from '../use-request.ts';
import { Graphs } from './graphs.tsx';
import { Connections, type ObjectProps } from './objects.tsx';
import { EntryList, errorText, Facts, Missing } from './parts.tsx';
import { OwnEntries } from './problems.tsx';
import { RolloutDetails } from './rollout.tsx';

const logsPeriodMs = 1000;

export function ServicePanel(props: ObjectProps): VNode {
  const { model, reveal, actions } = props.page;
  const service = model.services.find(({ id }) => id === props.id);
  if (service === undefined) return <Missing noun="service" />;
  const tasks = worstFirst(model.tasksOf(service.id)).map((task) => taskEntry(model, task, 'host'));
  const networks = model.networks.filter(({ id }) => service.networkIds.includes(id));
  const states = new Map(model.domainsOf(service.id).map(({ name, route }) => [name, route.state]));
  const domains = service.domains.map((name) => {
    const state = states.get(name) ?? 'healthy';
    return state === 'healthy' ? name : `${name} (${state})`;
  });
  const lookups = model.failedLookups.filter(({ serviceId }) => serviceId === service.id);
  return (
    <>
      <h2>{service.name}</h2>
      {actions?.({ kind: 'service', id: service.id })}
      <OwnEntries page={props.page} select={(entries) => aroundService(entries, service)} />
      {service.progress && <RolloutDetails progress={service.progress} />}
      <Facts
        facts={{
          State: service.state,
          ...(service.job && jobFacts(service.job)),
          Rollout: service.progress || service.rollout === 'none' ? '' : service.rollout,
          Image: service.progress ? '' : service.image,
          Domains: domains.join('\n'),
          Ports: service.ports,
          'DNS errors': lookups.map(({ name, reason, count }) => `${name}: ${reason} (${count}×)`).join('\n'),
        }}
      />
      <Graphs page={props.page} kind="service" id={service.id} />
      {service.autoscale && <Autoscaler autoscale={service.autoscale} />}
      {service.policy && <Rules policy={service.policy} />}
      <EntryList title="Tasks" entries={tasks} onOpen={reveal} />
      <Logs {...props} />
      <Connections {...props} />
      <EntryList title="Networks" entries={networks.map(networkEntry)} onOpen={reveal} />
      <Facts facts={{ Labels: service.labels.join('\n') }} />
    </>
  );
}

function Autoscaler({ autoscale: { min, max, targets, message, health } }: { readonly autoscale: Autoscale }): VNode {
  return (
    <section aria-label="Autoscaling">
      <h3>
        Autoscaling <small>{`${min} to ${max} replicas, target ${targets}`}</small>
      </h3>
      {message && <p class={isFaulty({ health }) ? `verdict ${health}` : 'note'}>{message}</p>}
    </section>
  );
}

function Rules({ policy: { allowFrom, allowTo, isAudit } }: { readonly policy: Policy }): VNode {
  const list = (rules: readonly string[] | undefined): string =>
    rules === undefined ? 'any' : rules.join('\n') || 'none';
  return (
    <section aria-label="Network policy">
      <h3>
        Network policy <small>{isAudit ? 'audit: reports, but denies nothing' : 'enforced'}</small>
      </h3>
      <Facts facts={{ 'Allow from': list(allowFrom), 'Allow to': list(allowTo) }} />
    </section>
  );
}

function Logs({ page: { model, atMs, openLogs }, id }: ObjectProps): VNode {
  const { data, error } = useRequest('logs', { service: id, at: atMs }, atMs ? undefined : logsPeriodMs);
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = !box.current || box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < 8;
  useLayoutEffect(() => {
    if (isAtEnd) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [data]);
  return (
    <section aria-label="Logs">
      <h3>Logs {openLogs && <button onClick={() => openLogs(id)}>Open and search</button>}</h3>
      {error && <p class="hint">{errorText(model, error)}</p>}
      <pre ref={box} tabIndex={0}>
        {data?.length === 0 && !error && <small>No output</small>}
        {data?.map((line) => (
          <div>
            <small>
              {clockTime(line.atMs)} {line.task}
            </small>{' '}
            {line.text}
          </div>
        ))}
      </pre>
    </section>
  );
}

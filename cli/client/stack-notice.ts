import { note, type Io } from '../base/io.ts';

/**
 * The commands that can change a stack which they infer from the working directory. A deploy is not among them, because its plan starts
 * with the stack's name, and neither is `stack env`, whose result names the stack.
 */
const changingCommands =
  /^((stack|compose) (run|exec|cp|stop|start|restart|kill|scale|rollback|checkpoint rm|rm|down)|service (update|scale|rollback))$/;

/** Tells the user, once, which stack a command has inferred, if the command changes something. */
export class StackNotice {
  readonly #noted = new Set<string>();

  /** `command` is a name such as `stack run`. */
  note(io: Io, command: string, stack: string): void {
    if (!changingCommands.test(command) || this.#noted.has(stack)) return;
    this.#noted.add(stack);
    note(io, `using stack ${stack}`);
  }
}

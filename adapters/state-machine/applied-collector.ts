/** The buffer behind each `applied$`: that of a state machine, a replica and a room. */

/**
 * Collects the events of a batch, and emits them after the batch, so that no subscriber runs
 * between two commands. A marker with the whole state stands for changes that have no event.
 */
export class AppliedCollector<Event> {
  /** The state has changed without an event, so a marker is due. */
  hasGap = false;
  private events: Event[] = [];

  /** `markerOf` returns null if it can't show the state now. The gap then stays. */
  constructor(
    private readonly markerOf: () => Event | null,
    private readonly emit: (event: Event) => void,
  ) {}

  /** The events that wait for `flush`. */
  get count(): number {
    return this.events.length;
  }

  add(event: Event): void {
    this.events.push(event);
  }

  /** Adds a marker if one is due. */
  closeGap(markerOf: () => Event | null = this.markerOf): void {
    const marker = this.hasGap ? markerOf() : null;
    if (marker === null) return;
    this.hasGap = false;
    this.events.push(marker);
  }

  flush(): void {
    this.closeGap();
    for (const event of this.take()) this.emit(event);
  }

  /** Removes the events that wait, and returns them. */
  take(): Event[] {
    return this.events.splice(0);
  }
}

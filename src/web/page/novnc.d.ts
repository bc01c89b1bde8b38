/** The part of noVNC that the screen uses. The package has no types. */
declare module "@novnc/novnc" {
  class RFB extends EventTarget {
    constructor(target: HTMLElement, channel: object);
    scaleViewport: boolean;
    background: string;
    focus(): void;
    sendKey(keysym: number, code: string | null, down?: boolean): void;
  }
  export { RFB as default };
}

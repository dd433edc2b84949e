/* interrupt.h: signals to a command that waits for a switch at an agent. */
#ifndef KV_CLI_INTERRUPT_H
#define KV_CLI_INTERRUPT_H

/* From now on, the first signal is only noted, and the second ends the process.
 * `command` is for its last message. */
void interrupt_catch(const char *command);
bool is_interrupted(void);

#endif /* KV_CLI_INTERRUPT_H */

<!-- Sends Kafka's warnings to standard error, which leaves standard output to the tools. -->
<Configuration>
  <Appenders>
    <Console name="stderr" target="SYSTEM_ERR" follow="true">
      <PatternLayout pattern="%d{ABSOLUTE} %level %logger{1}: %message%n" />
    </Console>
  </Appenders>
  <Loggers>
    <Root level="${env:KAFKA_LOG_LEVEL:-warn}">
      <AppenderRef ref="stderr" />
    </Root>
  </Loggers>
</Configuration>

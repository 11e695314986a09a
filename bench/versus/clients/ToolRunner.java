// Runs Kafka's perf tools in one JVM, so that the client stays compiled between runs.
// Each input line is a tool and its arguments, separated by tabs. Its output is returned as one line.

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Scanner;

public class ToolRunner {
  public static void main(String[] ignored) {
    PrintStream replies = System.out;
    try (Scanner requests = new Scanner(System.in)) {
      while (requests.hasNextLine()) {
        String[] words = requests.nextLine().split("\t");
        replies.println(run(words[0], Arrays.copyOfRange(words, 1, words.length)).replace('\n', '\t'));
      }
    } catch (ReflectiveOperationException error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private static String run(String tool, String[] args) throws ReflectiveOperationException {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    System.setOut(new PrintStream(output, true));
    // EndToEndLatency.main would exit the JVM.
    String entry = tool.equals("EndToEndLatency") ? "execute" : "main";
    Method method = Class.forName("org.apache.kafka.tools." + tool).getDeclaredMethod(entry, String[].class);
    method.setAccessible(true);
    method.invoke(null, (Object) args);
    return output.toString();
  }
}
